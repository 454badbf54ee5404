namespace Kv.Actors.Model;

/// <summary>The part of a member's lineage that every message between members carries. Both numbers are 0 for data that has no lineage yet.</summary>
/// <param name="Id">The lineage's random id; 0 until its members have agreed on it.</param>
/// <param name="Basis">
/// Identifies the state that the lineage began with, so that its members recognise each other before they have an id: <see cref="ReleasedBasis"/>,
/// <see cref="EmptyBasis"/>, the hash of a restored backup, or a random number for a forced new cluster.
/// </param>
internal readonly record struct LineageTag(ulong Id, ulong Basis)
{
    /// <summary>Basis of data written by a release without lineages.</summary>
    public const ulong ReleasedBasis = 0;

    /// <summary>Basis of a cluster that was bootstrapped empty.</summary>
    public const ulong EmptyBasis = 1;
}
