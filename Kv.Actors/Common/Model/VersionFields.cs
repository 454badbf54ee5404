namespace Kv.Actors.Model;

/// <summary>A <see cref="KeyVersion"/> without its key and the place of its value.</summary>
internal readonly record struct VersionFields(Revision Revision, long CreateRevision, long Version, LeaseId Lease, int ValueLength, uint Checksum);
