using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Kv.Gateway.Peers;

/// <summary>Makes a socket run its completions on the socket event thread, without waking a thread-pool thread.</summary>
/// <remarks>
/// Only for short work that never blocks, because all other sockets wait meanwhile. .NET has an environment variable that does this for all sockets, and a
/// non-public setter for one socket, which it keeps for external callers. If a later .NET removes the setter, the thread pool runs the completions.
/// Client sockets do not use it: <c>put-1</c> would gain 5 %, but one long request would block every connection on its thread, including the peers'.
/// </remarks>
internal static class PromptSocket
{
    /// <summary>Enables inline completions for a socket, from its next event on.</summary>
    public static void Use(Socket socket)
    {
        try
        {
            PreferInlineCompletions(socket, true);
        }
        catch (MissingMethodException)
        {
            // Without the setter, messages between members only take slightly longer.
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_PreferInlineCompletions")]
    private static extern void PreferInlineCompletions(Socket socket, bool value);
}
