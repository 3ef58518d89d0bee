// Package column converts what a decoder has read of a field to the type that the job declares for it, also where that is nested.
// What does not fit becomes unusable, so a record is invalid only if the job uses that field.
package column
