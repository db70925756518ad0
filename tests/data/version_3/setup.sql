-- The cluster for the files in this directory, with the access that access.yml and directory.yml declare.
\ir ../version_2/setup.sql
ALTER ROLE guest VALID UNTIL '2990-01-02 00:00:00+00';
CREATE ROLE support ROLE dora;
CREATE TABLE sales.tickets (owner name);
ALTER TABLE sales.tickets ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON sales.tickets USING (owner = current_user);
-- One way around the hidden column, and one around row security.
CREATE VIEW sales.contacts AS SELECT email FROM sales.customers;
CREATE VIEW sales.ticket_owners AS SELECT owner FROM sales.tickets;
GRANT SELECT ON sales.tickets, sales.contacts, sales.ticket_owners TO bi, guest;
