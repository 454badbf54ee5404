namespace Kv.Client;

/// <summary>Support for test doubles: instances of the client's classes that have no server.</summary>
internal static class StandIn
{
    /// <summary>Creates the exception for a member that the test double does not override.</summary>
    public static NotSupportedException Exception(string type) => new($"This {type} is a test double that does not override the member that was called.");
}
