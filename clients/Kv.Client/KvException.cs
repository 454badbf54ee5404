using Grpc.Core;

namespace Kv.Client;

/// <summary>A call was refused or not answered. The message contains the server's text and, where possible, what to do.</summary>
/// <remarks>Extensions of the server use another type with this name, <c>Kv.Actors.Extensions.KvException</c>.</remarks>
/// <example><code>
/// try
/// {
///     await kv.PutAsync("config/color", "red");
/// }
/// catch (KvUnavailableException failure)
/// {
///     Console.WriteLine(failure.MayBeApplied ? "nobody knows whether it is red now: read it" : "it is not red: write it again");
/// }
/// catch (KvException refusal) when (refusal is KvAccessDeniedException or KvNoSpaceException or KvLeaseNotFoundException or KvCompactedException)
/// {
///     Console.WriteLine(refusal.Message);                  // it says what to do
/// }
/// catch (KvException refusal)
/// {
///     Console.WriteLine($"{refusal.StatusCode}: {refusal.ServerMessage}");
/// }
/// </code></example>
public class KvException : Exception
{
    /// <summary>Creates an exception, for tests of error handling.</summary>
    /// <param name="innerException">The cause. An exception of gRPC provides the server's status and text.</param>
    public KvException(string message, Exception? innerException = null)
        : this(message, innerException, StatusCode.Unknown)
    {
    }

    private protected KvException(string message, Exception? innerException, StatusCode usual)
        : base(message, innerException) =>
        (StatusCode, ServerMessage) = innerException is RpcException cause ? (cause.StatusCode, cause.Status.Detail) : (usual, "");

    /// <summary>gRPC's status.</summary>
    public StatusCode StatusCode { get; }

    /// <summary>The text of the server alone, such as <c>etcdserver: key is not provided</c>.</summary>
    public string ServerMessage { get; internal set; }
}

/// <summary>No endpoint answered in time, or the cluster has no leader.</summary>
/// <param name="mayBeApplied">Whether the change may have been applied.</param>
/// <param name="innerException">The cause.</param>
public sealed class KvUnavailableException(string message, bool mayBeApplied, Exception? innerException = null)
    : KvException(message, innerException, StatusCode.Unavailable)
{
    /// <summary>Whether the change may have been applied, with only the answer lost. Read before you write again.</summary>
    public bool MayBeApplied { get; } = mayBeApplied;
}

/// <summary>The requested revision has been compacted.</summary>
/// <inheritdoc cref="KvException(string, Exception)" path="/param"/>
public sealed class KvCompactedException(string message, Exception? innerException = null) : KvException(message, innerException, StatusCode.OutOfRange);

/// <summary>The lease has expired or was revoked.</summary>
/// <inheritdoc cref="KvException(string, Exception)" path="/param"/>
public sealed class KvLeaseNotFoundException(string message, Exception? innerException = null) : KvException(message, innerException, StatusCode.NotFound);

/// <summary>The server does not know the user, or the user lacks permission.</summary>
/// <inheritdoc cref="KvException(string, Exception)" path="/param"/>
public sealed class KvAccessDeniedException(string message, Exception? innerException = null)
    : KvException(message, innerException, StatusCode.PermissionDenied);

/// <summary>The store has reached its quota and only accepts deletes.</summary>
/// <inheritdoc cref="KvException(string, Exception)" path="/param"/>
public sealed class KvNoSpaceException(string message, Exception? innerException = null) : KvException(message, innerException, StatusCode.ResourceExhausted);
