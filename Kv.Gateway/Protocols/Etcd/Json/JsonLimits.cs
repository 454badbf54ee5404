using Kv.Actors.Apply;

namespace Kv.Gateway.Json;

/// <summary>Bounds of what a request of the JSON API may be.</summary>
/// <param name="MessageBytes">Longest message that the services take.</param>
/// <param name="Messages">Messages that one may consist of.</param>
internal sealed record JsonLimits(int MessageBytes, int Messages)
{
    /// <summary>Returns the number of messages in the largest transaction that is taken: each compare is one, and each operation one with another in it.</summary>
    /// <param name="maxOps"><c>--max-txn-ops</c>.</param>
    public static int MessagesFor(int maxOps) => 1 + 2 * RequestComplexity.MaxTxnParts(maxOps);
}
