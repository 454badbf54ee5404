using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>The service refused a request of an extension, or did not answer in time.</summary>
/// <remarks>Extensions get this type; programs outside the server get <c>Kv.Client.KvException</c>.</remarks>
/// <example><code>
/// try
/// {
///     await kv.CommitAsync(new KvTxn().Put("config/color", "red"));
/// }
/// catch (KvException failure)
/// {
///     Console.WriteLine(failure.IsOutcomeUnknown ? "it may be red: look before you repeat it" : $"it is not red: {failure.Error}");
/// }
/// </code></example>
public sealed class KvException : Exception
{
    /// <summary>Creates the exception for an error.</summary>
    public KvException(KvError error)
        : base($"the service answered {error}{(MayBeDone(error) ? "; the request may still take effect" : "")}") => Error = error;

    /// <summary>The error, as clients get it.</summary>
    public KvError Error { get; }

    /// <summary>Whether the write may have been applied or may still be, because the answer is missing. Repeat it only with a condition.</summary>
    public bool IsOutcomeUnknown => MayBeDone(Error);

    private static bool MayBeDone(KvError error) =>
        error is KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost or KvError.LeaderChanged or KvError.Stopped;
}
