namespace Kv.Actors.Clustering;

/// <summary>Receives the events of a node's <see cref="StoreMembership"/>, for telemetry.</summary>
internal interface IMembershipObserver
{
    /// <summary>This node's actors are suspended.</summary>
    void Suspended();

    /// <summary>This node's actors run again.</summary>
    void Resumed(TimeSpan suspension);

    /// <summary>This node has evicted another one.</summary>
    void Evicted(string address, string reason);
}
