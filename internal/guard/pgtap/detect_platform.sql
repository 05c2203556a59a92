-- guard.detect_platform
BEGIN;
SELECT plan(4);
SELECT is(guard.detect_platform(), NULL, 'an ordinary server');
SET LOCAL rds.extensions = 'bloom, rds_tools';
SELECT is(guard.detect_platform(), NULL, 'RDS without Aurora');
SET LOCAL neon.timeline_id = '4a1b0c';
SELECT is(guard.detect_platform(), 'neon', 'Neon names its timeline');
SET LOCAL rds.extensions = 'aurora_stat_utils, bloom';
SELECT is(guard.detect_platform(), 'aurora', 'Aurora offers an extension of its own');
SELECT * FROM finish();
ROLLBACK;
