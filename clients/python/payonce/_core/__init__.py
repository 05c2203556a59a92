"""The code that all frameworks share. attempt.py handles one request, and key.py makes that request's calls to PostgreSQL."""
