// Package drills runs the manual's runbooks and alerts on the installation that the manual recommends: the database of
// deploy/database/setup.sql with pg_cron, an owner who is no superuser, and the settings of the going-live checklist.
package drills
