// The application with Sequelize.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { DataTypes, UniqueConstraintError } from "sequelize";
import { database } from "./database.js";
import { migrate, sequelize } from "./guide.js";

export const DUPLICATE = UniqueConstraintError;
const NAME = { type: DataTypes.TEXT, allowNull: false, unique: true };

const User = sequelize.define("user", { name: { type: DataTypes.STRING, unique: true } });
const Pet = sequelize.define("pet", { kind: { type: DataTypes.STRING, defaultValue: "cat" } });
User.hasMany(Pet, { foreignKey: "owner", onDelete: "CASCADE" });
const Note = sequelize.define("note", { text: DataTypes.STRING });
const schema = sequelize.getQueryInterface();

export const create = () => database.exclusively(async () => void (await sequelize.sync()));
export const rebuild = () => migrate((own, options) => own.changeColumn("users", "name", NAME, options));
export const isRebuilt = async () => !(await schema.describeTable("users")).name.allowNull;
export const rows = (sql) => sequelize.query(sql, { type: "SELECT" });
export const remove = (name) => User.destroy({ where: { name } });
export const add = (name, pause) =>
  sequelize.transaction(async (outer) => {
    const user = await User.create({ name }, { transaction: outer });
    await pause();
    await sequelize.transaction({ transaction: outer }, (transaction) => user.createPet({}, { transaction }));
  });

export async function tryCarelessly() {
  await assert.rejects(schema.changeColumn("users", "name", NAME), /would delete or change rows of pets/);
  await schema.dropTable("users_backup");
  let notes = 0;
  let isAltered = false;
  const write = async () => {
    for (; !isAltered; notes += 1)
      await sequelize.transaction((transaction) => Note.create({}, { transaction }));
  };
  const alter = async () => {
    await Note.sync({ alter: true });
    isAltered = true;
  };
  await Promise.all([write(), alter()]);
  assert.equal(await Note.count(), notes);
  assert.ok((await Note.findOne()).createdAt instanceof Date);
  await Note.truncate({ restartIdentity: true });
  await forgetTransaction();
}

/** Requests read and write beside their own transactions, while others write. */
async function forgetTransaction() {
  await sequelize.transaction(() => Note.create({}));
  const others = [];
  const request = async (transaction) => {
    await Note.create({}, { transaction });
    others.push(Note.create({}), Note.create({}));
    await sleep(20);
    await Note.findAll();
  };
  await Promise.all([sequelize.transaction(request), sequelize.transaction(request)]);
  await Promise.all(others);
  assert.equal(await Note.count(), 7);
}
