"""The code that all frameworks share. The module attempt handles one request, and the module key makes its calls to PostgreSQL."""
