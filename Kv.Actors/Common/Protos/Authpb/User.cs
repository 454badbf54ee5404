using Google.Protobuf;

namespace Kv.Actors.Protos.Authpb;

// ToString hides the password hash.

public partial class User : ICustomDiagnosticMessage
{
    /// <inheritdoc/>
    public string ToDiagnosticString() => nameof(User);
}
