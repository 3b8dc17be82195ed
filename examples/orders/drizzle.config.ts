// Tells drizzle-kit where the schema is, and where migrations go.
export default { dialect: "sqlite", schema: "./schema.ts", out: "./drizzle" };
