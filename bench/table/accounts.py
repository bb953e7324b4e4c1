# SPDX-License-Identifier: MIT
"""Users, roles and logins. The size is the number of users, and that of the permissions of the role `wide`."""
from table import floors
from table.clients import Fields, Work
from table.rows import COMMAND, Measure, Row, Scene, also_json, in_order
from table.sites import Site

PASSWORD = "a password"


def grants(site: Site, role: str) -> list[Fields]:
    return [{"name": role, "perm": {"permType": "READWRITE", "key": key}} for key in site.keys]


def add_user(site: Site, name: str, role: str) -> None:
    site.grpc().ask("Auth/UserAdd", name=name, password=PASSWORD)
    site.grpc().ask("Auth/UserGrantRole", user=name, role=role)


def log_in(site: Site, name: str) -> str:
    return str(site.grpc().ask("Auth/Authenticate", name=name, password=PASSWORD).token)


def set_up(site: Site) -> None:
    site.start()
    client, site.keys = site.grpc(), site.new_keys(site.size, b"/")
    client.ask("KV/Put", key=site.keys[0], value=b"value")
    client.ask_all("Auth/RoleAdd", [{"name": "root"}, {"name": "wide"}])
    client.ask_all("Auth/RoleGrantPermission", grants(site, "wide"))
    client.ask_all("Auth/UserAdd", [{"name": site.word(), "options": {"no_password": True}} for _ in range(site.size)])
    add_user(site, "root", "root")
    add_user(site, "reader", "wide")
    client.ask("Auth/AuthEnable")
    site.token = log_in(site, "root")


def getting_as_user(site: Site) -> Work:
    site.after_turn.callback(setattr, site, "token", site.token)
    site.token = log_in(site, "reader")
    return site.client().work("KV/Range", len(site.keys[0]), key=site.keys[0])


def granting_all(site: Site) -> Work:
    client, role = site.grpc(), site.word()
    client.ask("Auth/RoleAdd", name=role)
    site.after_turn.callback(client.ask, "Auth/RoleDelete", role=role)
    return lambda: client.ask_all("Auth/RoleGrantPermission", grants(site, role))


def adding_and_deleting_roles(site: Site) -> Work:
    client, roles = site.grpc(), [site.word() for _ in range(site.size // 10 + 1)]
    return in_order(lambda: client.ask_all("Auth/RoleAdd", [{"name": role} for role in roles]),
                    lambda: client.ask_all("Auth/RoleDelete", [{"role": role} for role in roles]))


def giving_role(site: Site) -> Work:
    return in_order(site.client().work("Auth/UserGrantRole", user="root", role="wide"),
                    site.client().work("Auth/UserRevokeRole", name="root", role="wide"))


def adding_user(site: Site) -> Work:
    return site.client().work("Auth/UserAdd", name=site.word(), password=PASSWORD)


def first_login(site: Site) -> Work:
    add_user(site, name := site.word(), "wide")
    return lambda: log_in(site, name)


ACCOUNTS = Scene("users and permissions", 10, 500, set_up, grown=7500, rows=[
    *also_json(Row("get as a user", getting_as_user, grows=True),
               Row("list users", lambda site: site.client().work("Auth/UserList", 12 * site.size), grows=True),
               Row("get a role", lambda site: site.client().work("Auth/RoleGet", 12 * site.size, role="wide"), grows=True)),
    Row("role get", lambda site: site.command("role", "get", "wide", f"--user=root:{PASSWORD}", least_bytes=12 * site.size),
        COMMAND, Measure.COMMAND_CPU),
    Row("grant all permissions to one role", granting_all, once=True, writes=True, grows=True),
    Row("add and delete a role for each tenth user", adding_and_deleting_roles, once=True, writes=True, grows=True),
    Row("give and take a role", giving_role, writes=True),
    Row("add a user", adding_user, once=True, writes=True, is_sized=False, floor=floors.bcrypt),
    Row("first login", first_login, once=True, writes=True, is_sized=False, floor=floors.bcrypt),
])
