-- This is how drizzle-kit changes a column. The ticket of the first migration must outlast it.
PRAGMA foreign_keys=OFF;--> statement-breakpoint
CREATE TABLE `__new_counters` (`id` integer PRIMARY KEY, `value` integer NOT NULL);--> statement-breakpoint
INSERT INTO `__new_counters`("id", "value") SELECT "id", "value" FROM `counters`;--> statement-breakpoint
DROP TABLE `counters`;--> statement-breakpoint
ALTER TABLE `__new_counters` RENAME TO `counters`;--> statement-breakpoint
PRAGMA foreign_keys=ON;
