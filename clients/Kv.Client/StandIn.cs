namespace Kv.Client;

/// <summary>Tells of a class without a server that it stands in for one in a test.</summary>
internal static class StandIn
{
    /// <summary>The exception of a member that such a class does not override.</summary>
    public static NotSupportedException Exception(string type) => new($"This {type} is a test double that does not override the member that was called.");
}
