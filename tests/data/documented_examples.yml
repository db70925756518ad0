---
# YAML blocks in the documentation that tests/server/manifest/test_documented_examples.py does not run as is, keyed by
# file and first line (`*` matches every block in the file). `by` names the test that runs the block, which reads
# the file. `not run` gives the reason why no test does. `before` is additional setup SQL, and
# `from` is the first PostgreSQL version that accepts the block.
CHANGELOG.md:
  "*": {not run: "excerpts from before and after an upgrade, which are no complete manifests or playbooks"}
README.md:
  "# legacy.yml": {by: tests/server/manifest/test_guides.py}
docs/tutorial/get-started.md:
  "*": {by: tests/server/manifest/test_guides.py}
docs/how-to/adoption.md:
  "*": {by: tests/server/manifest/test_guides.py}
docs/reference/export.md:
  "# exported-shop.yml": {by: tests/server/manifest/test_guides.py}
docs/how-to/unused-privileges.md:
  "*": {by: tests/server/manifest/test_unused_privileges_guide.py}
docs/how-to/personal-data.md:
  "*": {by: tests/server/closing/test_personal_data_guide.py}
docs/how-to/cluster.md:
  "*": {by: tests/server/execution/test_cluster_guide.py}
docs/how-to/awx.md:
  "*": {by: tests/awx/test_examples.py}
roles/awx_job_template/README.md:
  "*": {by: tests/awx/test_examples.py}
docs/how-to/ci.md:
  "# access/reviewed.yml": {by: tests/server/execution/test_operations_recipes.py}
  "# pull-request.yml": {by: tests/server/execution/test_operations_recipes.py}
  "# merge.yml": {by: tests/server/execution/test_operations_recipes.py}
docs/how-to/managed-services.md:
  "# managed-service.yml": {by: tests/server/execution/test_operations_recipes.py}
  "# access/api.yml": {by: tests/server/checks/test_api_roles.py}
  "# access/entra.yml": {by: tests/server/roles/test_security_labels.py}
docs/reference/manifest.md:
  "# access/labels.yml": {by: tests/server/roles/test_security_labels.py}
docs/how-to/passwords.md:
  "# managed-passwords.yml": {by: tests/server/execution/test_operations_recipes.py}
  "# rotation.yml": {by: tests/server/execution/test_operations_recipes.py}
docs/how-to/stop-using.md:
  "*": {by: tests/server/roles/test_unmanageable_roles.py}
docs/how-to/vault.md:
  "# access/vault.yml": {by: tests/server/execution/test_operations_recipes.py}
docs/how-to/security-audit.md:
  "# access/audit.yml": {by: tests/server/execution/test_operations_recipes.py}
  "# audit.yml": {by: tests/server/execution/test_operations_recipes.py}
docs/how-to/schema-migrations.md:
  "# access/new-shop.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# new-environment.yml": {by: tests/server/execution/test_environment_recipes.py}
docs/how-to/replicas.md:
  "# cluster-inventory.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# cluster.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# cluster-libpq.yml": {by: tests/server/execution/test_environment_recipes.py}
docs/how-to/environments.md:
  "# environments.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# access/common.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# group_vars/staging.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# group_vars/production.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# all-environments.yml": {by: tests/server/execution/test_environment_recipes.py}
  "# inventory.yml": {by: tests/awx/test_examples.py}
  "# fleet.yml": {by: tests/awx/test_examples.py}
docs/how-to/ssh.md:
  "# hosts.yml": {by: tests/server/execution/test_ssh.py}
  "# postgres.yml": {by: tests/server/execution/test_ssh.py}
docs/how-to/ldap.md:
  "# ldap.yml": {by: tests/server/roles/test_ldap_sync.py}
  "# leave.yml": {by: tests/server/roles/test_directory_records.py}
docs/how-to/migrate-from-other-tools.md:
  "# before.yml": {by: tests/integration/targets/from_community_postgresql/before_and_after.py}
  "# after.yml": {by: tests/integration/targets/from_community_postgresql/before_and_after.py}
  "# ldap2pg.yml": {by: tests/support/ldap2pg_recipe.py}
docs/how-to/temporary-access.md:
  "# grant_temporary_access.yml": {by: tests/awx/test_workflows.py}
  "# revoke_temporary_access.yml": {by: tests/awx/test_workflows.py}
  "# revoke_expired.yml": {by: tests/awx/test_workflows.py}
  "awx_job_template_temporary_access:": {by: tests/awx/test_role.py}
docs/reference/guards.md:
  "grants:":
    before: ALTER ROLE legacy LOGIN; GRANT USAGE ON SCHEMA sales TO legacy; GRANT DELETE ON sales.orders TO legacy
docs/reference/what-changes.md:
  "# A revoke outside managed schemas":
    before: DO $$ BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO analysts', current_database()); END $$
  "# A legacy login that keeps its privileges":
    before: CREATE TABLE inventory.items (id int); GRANT SELECT ON inventory.items TO pgloader_pg
  "schemas: [{name: inventory}]":
    before: GRANT CREATE ON SCHEMA public TO PUBLIC
docs/how-to/who-has-access.md:
  "- name: Show the privileges of a role and the entries that declare them":
    before: CREATE SCHEMA inventory; CREATE ROLE app LOGIN; CREATE ROLE dashboard LOGIN
