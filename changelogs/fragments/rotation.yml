---
minor_changes:
  - >-
    A login with ``managed_password`` needs no secret once its ``until`` has passed. The ``password_logins`` lookup omits
    it, and the ``passwords`` option need not list it.
