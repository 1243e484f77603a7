"""Runs the SQL of the manual's section on fencing against SQLite, for two holders that debit one account."""
import contextlib
import itertools
import re
import sqlite3
import unittest
from pathlib import Path

PAGE = Path(__file__).resolve().parents[2] / "docs/use/sdk/locks.md"
BALANCE, AMOUNT = 100, 80
FORMER, SUCCESSOR = 7, 9  # fencing tokens


def manual():
    """Returns the statement that creates the table, and those of one debit."""
    section = PAGE.read_text(encoding="utf-8").split("\n## Fencing\n")[1].split("\n## ")[0]
    sql = re.sub(r"--.*", "", "".join(re.findall(r"^```sql\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)))
    create, *debit = filter(str.strip, sql.split(";"))
    return create, debit


def holder(database, statements, token, paid):
    """Runs one statement per step. Stops if the balance is too low, or if an UPDATE changes no row."""
    parameters = {"id": 1, "token": token}
    for statement in statements:
        cursor = database.execute(statement, parameters)
        if cursor.description:
            ((balance,),) = cursor.fetchall()
            if balance < AMOUNT:
                return
            parameters["new_balance"] = balance - AMOUNT
        elif cursor.rowcount == 0:
            return
        if statement is statements[-1]:
            paid.append(token)
        yield


def run(create, statements, schedule):
    """`schedule` has the token of the holder that runs each step. Returns the tokens that paid, and the balance."""
    with contextlib.closing(sqlite3.connect(":memory:", isolation_level=None)) as database:
        database.execute(create)
        database.execute("INSERT INTO accounts (id, balance) VALUES (1, ?)", [BALANCE])
        paid = []
        holders = {token: holder(database, statements, token, paid) for token in (FORMER, SUCCESSOR)}
        for token in schedule:
            next(holders[token], None)
        return paid, database.execute("SELECT balance FROM accounts").fetchone()[0]


def pause_before_the_write(statements):
    """The former holder pauses before its write, and resumes between its successor's read and write."""
    reading = len(statements) - 1
    return [FORMER] * reading + [SUCCESSOR] * reading + [FORMER, SUCCESSOR]


class Fencing(unittest.TestCase):
    def test_a_paused_holder_cannot_write_after_its_successor_has_read(self):
        create, debit = manual()
        self.assertEqual(run(create, debit, pause_before_the_write(debit)), ([SUCCESSOR], BALANCE - AMOUNT))

    def test_exactly_one_debit_succeeds_wherever_the_holders_pause(self):
        create, debit = manual()
        for schedule in set(itertools.permutations([FORMER, SUCCESSOR] * len(debit))):
            paid, balance = run(create, debit, schedule)
            self.assertEqual((len(paid), balance), (1, BALANCE - AMOUNT), schedule)

    def test_fencing_only_the_write_overdraws_the_account(self):
        debit = ["SELECT balance FROM accounts WHERE id = :id",
                 "UPDATE accounts SET balance = :new_balance, fence = :token WHERE id = :id AND fence <= :token"]
        paid, _ = run(manual()[0], debit, pause_before_the_write(debit))
        self.assertEqual(paid, [FORMER, SUCCESSOR])


if __name__ == "__main__":
    unittest.main()
