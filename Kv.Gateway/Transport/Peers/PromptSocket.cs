using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Kv.Gateway.Peers;

/// <summary>Has what a socket receives handled on the thread that waits for all sockets, without waking one of the pool.</summary>
/// <remarks>
/// Only for short work that never blocks: the other sockets wait meanwhile. .NET has a variable that does this to all sockets, and for a single one a setter that is not public but kept for
/// callers outside. Should a later .NET lack it, the pool does the work as before.
/// </remarks>
internal static class PromptSocket
{
    /// <summary>Sets it for a socket, from its next event on.</summary>
    public static void Use(Socket socket)
    {
        try
        {
            PreferInlineCompletions(socket, true);
        }
        catch (MissingMethodException)
        {
            // Messages between members take a little longer then.
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_PreferInlineCompletions")]
    private static extern void PreferInlineCompletions(Socket socket, bool value);
}
