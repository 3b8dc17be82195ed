CREATE TABLE `orders` (
	`number` integer PRIMARY KEY NOT NULL,
	`key` text NOT NULL,
	`item` text NOT NULL,
	`takenBy` integer NOT NULL
);
--> statement-breakpoint
CREATE UNIQUE INDEX `orders_key_unique` ON `orders` (`key`);