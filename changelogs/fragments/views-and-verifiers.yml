---
breaking_changes:
  - >-
    Passwords - a plan that sends a password fails if the admin login cannot use PL/pgSQL, because the server log could
    record the verifier or, with ``password_encryption: server``, the password itself. Run the suggested SQL. If nobody
    can, set ``allow_verifier_logging``, which permits only verifiers.
  - >-
    Guards - a plan stops if a membership, BYPASSRLS or SUPERUSER changes the row security policies that apply to a view
    that roles other than its owner use. Approve the plan if the new rows are correct, or first give the view an owner
    of its own, as ``docs/how-to/fix-owners.md`` shows. A request for temporary access fails in that case, which every
    plan announces with ``temporary_access_unusable``. Transfer the view to a role that is not eligible.
  - >-
    Guards - a plan stops if it revokes undeclared privileges on a renamed table whose old name now belongs to a view.
    List both names in the manifest, or approve the plan.
