namespace Kv.Persistence.GarbageCollection;

/// <summary>Tells the server's own process from an application that embeds a member, whose threads and collector the member leaves alone.</summary>
internal static class ProcessOwner
{
    /// <summary>Set by the server's entry point.</summary>
    public static bool IsServer { get; set; }
}
