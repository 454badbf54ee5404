using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Kv.Aspire.Hosting;

/// <summary>The root password of a published server, unless the application sets its own or asks for none.</summary>
internal static class GeneratedPassword
{
    private const string Variable = "ETCD_ROOT_PASSWORD", FileVariable = "ETCD_ROOT_PASSWORD_FILE", AllowNone = "ALLOW_NONE_AUTHENTICATION";

    public static void AddTo(IResourceBuilder<KvActorsResource> builder)
    {
        var server = builder.Resource;
        // Without special characters, it needs no escapes in a compose file or in a chart.
        server.PasswordParameter =
            ParameterResourceBuilderExtensions.CreateDefaultPasswordParameter(builder.ApplicationBuilder, $"{server.Name}-password", special: false);
        builder.WithEnvironment(context =>
        {
            if (server.PasswordParameter is { } password)
            {
                context.EnvironmentVariables[Variable] = password;
            }
        });
    }

    /// <summary>Call it when the application has set all its variables. The connection string would otherwise have a password that is not in use.</summary>
    public static async Task RemoveIfReplacedAsync(
        KvActorsResource server, DistributedApplicationExecutionContext execution, CancellationToken cancellationToken)
    {
        var context = new EnvironmentCallbackContext(execution, server, cancellationToken: cancellationToken);
        foreach (var annotation in server.Annotations.OfType<EnvironmentCallbackAnnotation>().ToList())
        {
            await annotation.Callback(context).ConfigureAwait(false);
        }

        var variables = context.EnvironmentVariables;
        var hasOwn = variables.GetValueOrDefault(Variable) != server.PasswordParameter || variables.ContainsKey(FileVariable);
        var allowsNone = (variables.GetValueOrDefault(AllowNone) as string)?.ToUpperInvariant() is "YES" or "TRUE" or "1";
        if (hasOwn || allowsNone)
        {
            server.PasswordParameter = null;
        }
    }
}
