-- This fails if it runs twice.
CREATE TABLE `notes` (`text` text);--> statement-breakpoint
CREATE TABLE `counters` (`id` integer PRIMARY KEY, `value` integer);--> statement-breakpoint
CREATE TABLE `tickets` (
	`name` text PRIMARY KEY,
	`number` integer NOT NULL,
	`counter` integer DEFAULT 1 REFERENCES `counters`(`id`) ON DELETE cascade
);--> statement-breakpoint
INSERT INTO `counters` VALUES (1, 1);--> statement-breakpoint
INSERT INTO `tickets` VALUES ('migrated', 0, 1);
