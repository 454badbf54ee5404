using Kv.Actors.Apply;

namespace Kv.Gateway.Json;

/// <summary>Limits of a JSON API request.</summary>
/// <param name="MessageBytes">Largest message that the services accept, in bytes.</param>
/// <param name="Messages">Maximum number of nested messages in one request.</param>
internal sealed record JsonLimits(int MessageBytes, int Messages)
{
    /// <summary>Returns the number of messages in the largest allowed transaction: one for each compare and two for each operation.</summary>
    /// <param name="maxOps"><c>--max-txn-ops</c>.</param>
    public static int MessagesFor(int maxOps) => 1 + 2 * RequestComplexity.MaxTxnParts(maxOps);
}
