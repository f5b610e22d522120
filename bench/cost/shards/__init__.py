"""What shards cost, and what they give: one module for each section."""
