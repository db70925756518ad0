---
minor_changes:
  - >-
    A login with ``managed_password`` needs no secret once its ``until`` has passed. The ``password_logins`` lookup omits
    it, and the ``passwords`` option need not list it.
breaking_changes:
  - >-
    An apply whose plan is refused, stops at a guard or names a missing object still sets the changed passwords of existing
    logins, and then fails. Check mode announces that with the warning ``rotation_proceeds``. If a new password must wait for
    another change, apply that change before you change the secret. If clusters share login names, set
    ``expected_system_identifier``, because a plan digest for another cluster no longer prevents a rotation.
  - >-
    After such a rotation, the task is ``changed``, and its ``error_code`` is ``partially_applied``, as after an expiry. Only
    ``unsafe_plan`` and ``plan_too_large`` stay. A playbook that tests for another code, such as ``not_approved``, should look
    for it in ``findings[].code``.
