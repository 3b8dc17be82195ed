# SQLAlchemy and Alembic on the port. The test adds guide.py, which is the code in docs/database/orms.md.
from unittest import TestCase

from alembic import command
from alembic.config import Config
from guide import engine
from sqlalchemy import ForeignKey, inspect, select, text
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship


class Base(DeclarativeBase):
    pass


class Pet(Base):
    __tablename__ = "pets"
    id: Mapped[int] = mapped_column(primary_key=True)
    owner: Mapped[int] = mapped_column(ForeignKey("users.id", ondelete="CASCADE"))


class User(Base):
    __tablename__ = "users"
    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str | None] = mapped_column(unique=True)
    pets: Mapped[list[Pet]] = relationship()


config = Config("alembic.ini")
command.init(config, "migrations")
config = Config("alembic.ini")
with open("migrations/env.py", "w") as env, open("guide_env.py") as guide:
    env.write("from alembic import context\nfrom guide import engine\nfrom __main__ import Base\n" + guide.read())


def migrate():
    command.revision(config, autogenerate=True)
    command.upgrade(config, "head")
    command.check(config)


migrate()
with Session(engine) as session:
    session.add(User(name="Ada", pets=[Pet(), Pet()]))
    session.commit()
    session.add(User(name="Bob"))
    session.flush()
    session.add(User(name="Ada"))
    with TestCase().assertRaisesRegex(ValueError, "SQLITE_CONSTRAINT_UNIQUE"):
        session.commit()

User.__table__.c.name.nullable = False
migrate()
assert not inspect(engine).get_columns("users")[1]["nullable"]
with Session(engine) as session:
    assert [(user.name, len(user.pets)) for user in session.scalars(select(User))] == [("Ada", 2)]
    session.execute(text("DELETE FROM users WHERE name REGEXP '^A'"))
    assert session.scalars(select(Pet)).all() == []
