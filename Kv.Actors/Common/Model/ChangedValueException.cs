namespace Kv.Actors.Model;

/// <summary>Thrown for a value in memory that no longer has its checksum, when it is about to be saved.</summary>
/// <param name="revision">The revision of its put.</param>
internal sealed class ChangedValueException(long revision) : IOException(
    FormattableString.Invariant($"the value that was put at revision {revision} has changed in memory, so this machine's memory may be faulty. ")
    + "Restart the member: its next start reads the value from disk again");
