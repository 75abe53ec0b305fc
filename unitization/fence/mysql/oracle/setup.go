package oracle

// Setup is the SQL that prepares a database for the driver. An administrator runs it once at the primary, and replaces PASSWORD first.
const Setup = `CREATE DATABASE pentad;
CREATE TABLE pentad.token (
  token  BIGINT UNSIGNED PRIMARY KEY,
  center VARCHAR(63) NOT NULL,
  fork   MEDIUMTEXT NOT NULL,
  errant INT NOT NULL,
  opened DATETIME(6)
) ENGINE=InnoDB;
INSERT INTO pentad.token VALUES (0, '', '', 0, UTC_TIMESTAMP(6));
CREATE USER pentad@'%' IDENTIFIED BY 'PASSWORD';
GRANT ` + privileges + ` ON *.* TO pentad@'%';
GRANT INSERT, UPDATE ON pentad.token TO pentad@'%';
`

const privileges = `SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, SERVICE_CONNECTION_ADMIN, SYSTEM_USER, PROCESS, RELOAD, SELECT,
  REPLICATION_SLAVE_ADMIN, REPLICATION SLAVE, REPLICATION CLIENT, BACKUP_ADMIN, EVENT, SET_ANY_DEFINER, XA_RECOVER_ADMIN`

const guide = "docs/guides/connect/stores/mysql.md"
