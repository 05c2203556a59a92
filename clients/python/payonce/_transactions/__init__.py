"""The handler's transaction.

_claims/transaction.py defines the interface. There is a subclass for each kind of data layer: the library, such as
SQLAlchemy or a plain driver, through which the application uses the database.
"""
