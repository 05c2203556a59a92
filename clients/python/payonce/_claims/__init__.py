"""Claims a key, keeps its lease and ends it, for every framework. It builds on _core and _postgres."""
