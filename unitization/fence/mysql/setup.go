package mysql

// Setup is the SQL that prepares a database for the driver. An administrator runs it once at the primary, with a real password in the
// place of PASSWORD. Replication takes it to the other members.
const Setup = `CREATE DATABASE pentad;
CREATE TABLE pentad.token (
  token  BIGINT UNSIGNED PRIMARY KEY,
  member VARCHAR(63) NOT NULL,
  fork   TEXT NOT NULL,
  opened DATETIME(6)
) ENGINE=InnoDB;
INSERT INTO pentad.token VALUES (0, '', '', UTC_TIMESTAMP(6));
CREATE USER pentad@'%' IDENTIFIED BY 'PASSWORD';
GRANT READ_ONLY ADMIN, CONNECTION ADMIN, BINLOG ADMIN, REPLICATION MASTER ADMIN, REPLICATION SLAVE ADMIN,
  REPLICATION SLAVE, SLAVE MONITOR, BINLOG MONITOR, PROCESS, RELOAD ON *.* TO pentad@'%';
GRANT SELECT, SHOW VIEW, TRIGGER, EVENT, EXECUTE ON *.* TO pentad@'%';
GRANT INSERT, UPDATE ON pentad.token TO pentad@'%';
`
