---
# The return values that all modules share. tools/generate.py copies them into the RETURN block of each module.
server:
  description: The server and database that the module connected to.
  returned: success
  type: dict
  contains:
    version:
      description: The server version.
      type: str
      sample: "18.4"
    database:
      description: The name of the database.
      type: str
      sample: shop
    system_identifier:
      description: The system identifier of the cluster. Empty if the role cannot execute C(pg_control_system).
      type: str
      sample: "7533316231826718022"
    in_recovery:
      description: Whether the server is a standby.
      type: bool
      sample: false
    executor:
      description: The role that the module ran as, which is O(session_role) if that is set.
      type: str
      sample: access_admin
    reviewer:
      description: The login that the task connected as. C(executor) is then the role that the plan was made for.
      returned: when pg_role_reconcile plans for another role
      type: str
      sample: access_reader
error_code:
  description:
    - The category of the failure. See C(docs/reference/messages.md) in the collection for the list of codes.
    - B(Stable.)
  returned: failure
  type: str
  sample: manifest_invalid
findings:
  description:
    - The errors, warnings and notes of the task. A failed task returns only the errors.
    - If RV(error_code) is V(partially_applied), they say why the task stopped.
    - Only RV(findings[].severity) and the stable values of RV(findings[].code) are covered by semantic versioning.
    - B(Stable.)
  returned: always
  type: list
  elements: dict
  contains:
    severity:
      description: V(error), V(warning) or V(info). If check mode succeeds, an error is a reason why an apply would fail.
      type: str
      sample: error
    code:
      description:
        - The identifier of the finding. See C(docs/reference/messages.md) in the collection for the list of codes.
        - The error codes are stable, and so are V(access_open), V(assertion_failed) and V(no_match) for warnings.
      type: str
      sample: insufficient_privilege
    address:
      description: The database and server concerned. It is null for the errors of a failed task.
      type: str
      sample: shop@db.example.com:5432
    roles:
      description: All affected roles.
      type: list
      elements: str
      sample: [app]
    objects:
      description: All affected objects.
      type: list
      elements: str
      sample: [inventory.items]
    path:
      description: The option or manifest entry that caused the problem.
      type: str
      sample: grants[3].role
    file:
      description: The manifest file that contains the entry.
      type: str
      sample: /etc/access/shop.yml
    line:
      description: The line number of the entry in that file.
      type: int
      sample: 12
    role:
      description: The role that an error is mainly about.
      type: str
      sample: app
    object:
      description: The object that an error is mainly about.
      type: str
      sample: inventory.items
    message:
      description: A description of the problem.
      type: str
      sample: role "app" does not exist
    hint:
      description: A suggestion for fixing the problem.
      type: str
      sample: GRANT CREATE ON DATABASE "shop" TO "access_admin"
sqlstate:
  description: The SQLSTATE code of the server's error.
  returned: failure, if the server reported an error
  type: str
  sample: "42501"
statement:
  description: The statement that caused the server's error or warning, with secrets masked.
  returned: failure, if the server rejected a statement
  type: str
  sample: ALTER ROLE "app" SET "work_mem" TO '64 GiB'
detail:
  description: The detail message of the server's error.
  returned: failure, if the server sent one
  type: str
  sample: Key (rolname)=(app) already exists.
suggested_sql:
  description:
    - A psql script with what the admin login cannot do itself, in order. Its comments say who can run it.
    - If the plan adds access that the script does not, the script omits removals and changes of owner, and may have only comments.
    - It never contains a password. Review it like a plan, and run it with C(psql -X -f).
    - B(Stable.)
  returned: when someone else has to run SQL
  type: str
  sample: "-- Run in psql as a superuser: ..."
to_resolve:
  description: The hints of the errors, repeated so that the output of a failed job ends with them.
  returned: on failure, if statements follow the message and there is no suggested SQL
  type: list
  elements: str
  sample: [Run the task again.]
