"""What every framework shares. attempt follows one request, and key makes its calls to PostgreSQL."""
