-- The constraint lets a test make a commit fail.
CREATE TABLE orders (id text UNIQUE DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE confirmations (id text);
